unit_modules = ['cycles', 'depgraphs', 'dot', 'graph', 'graph_query', 'settle']
unit_deps = [jansson] # the reference results are JSON
