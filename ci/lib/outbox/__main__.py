from lib.outbox.main import main

main()
