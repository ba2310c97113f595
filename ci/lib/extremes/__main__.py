from lib.extremes.main import main

main()
