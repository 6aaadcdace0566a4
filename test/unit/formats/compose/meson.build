unit_modules = ['builds', 'flat', 'translate']
