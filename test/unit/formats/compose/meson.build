unit_modules = ['bind_sources', 'builds', 'dockerignore', 'flat', 'replay', 'traefik', 'translate']
