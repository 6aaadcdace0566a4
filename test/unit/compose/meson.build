unit_modules = ['flat', 'translate']
