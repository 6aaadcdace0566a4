unit_modules = ['profile_sum', 'sampler']
unit_alone = ['sampler'] # it looks for its own main() in a profile
