unit_modules = ['regex']
