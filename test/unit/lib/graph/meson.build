unit_modules = ['cycles', 'depgraphs', 'graph', 'graph_query', 'settle']
unit_deps = [jansson] # the reference results are JSON
