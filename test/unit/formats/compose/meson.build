unit_modules = ['bind_sources', 'builds', 'flat', 'translate']
