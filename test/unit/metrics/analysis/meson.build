unit_modules = ['backtest', 'history_series', 'right_sizing', 'slo', 'top']
