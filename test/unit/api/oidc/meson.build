unit_modules = ['browser_login']
unit_wraps = {'browser_login': ['oidc_fetch']}
