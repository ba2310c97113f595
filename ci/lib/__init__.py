"""The Python behind the commands in ci/.

All tools share these modules, which import from no tool's folder:

  cases       the runner. A tool is a table of cases
  arguments   the parser of a tool, and the types of its arguments
  checks      `require` and `expect`
  waiting     waiting for a condition
  topologies  one class for each way in which servers are deployed together
  servers     a server as a process
  ports       ports that no other tool gets
  namespaces  networks and disks that only a case sees
  writers     clients that write through failovers, and count what is lost
  discovery   how a client finds the primary of a key
  resp        the client
  programs    where the programs are, and how ours is built
  history     the releases that are built from earlier commits
  commands    runs programs other than servers
  installers  packages from PyPI, npm and conda-forge

Each folder serves the commands that its `__init__.py` names. A script in ci/ can import `lib`, because Python looks
beside the script. Shell scripts use `with_lib` of ci/peers.
"""
