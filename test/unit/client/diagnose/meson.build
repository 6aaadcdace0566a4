unit_modules = ['cluster_checks', 'host_checks', 'host_firewall', 'peer_probe']
