unit_modules = ['bind_sources', 'builds', 'dockerignore', 'flat', 'replay', 'service_keys', 'toml', 'traefik', 'translate']
