unit_modules = ['network_range', 'packet', 'path_check', 'published_text']
