unit_modules = ['end', 'lease', 'user']
