unit_modules = ['network_range', 'published_text']
