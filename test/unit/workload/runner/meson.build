unit_modules = ['stopper', 'lease', 'share', 'user']
