unit_modules = ['bind_sources', 'builds', 'dockerignore', 'flat', 'traefik', 'translate']
