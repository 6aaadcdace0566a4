unit_modules = ['query']
