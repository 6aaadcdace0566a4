unit_modules = ['profile_sum', 'profile_targets', 'sampler']
unit_alone = ['sampler'] # it looks for its own main() in a profile
