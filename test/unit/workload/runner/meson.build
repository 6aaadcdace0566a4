unit_modules = ['stopper', 'lease', 'user']
