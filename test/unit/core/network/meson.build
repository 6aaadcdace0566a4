unit_modules = ['network_range', 'path_check', 'published_text']
