document.getElementById('root').textContent = 'Run scripts/console to build the console, then build the program again.';
