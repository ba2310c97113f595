"""The Python behind the commands in ci/.

All tools share these modules:

  resp      the client
  servers   a server as a process
  ports     ports that no other tool gets
  programs  where the programs are, and how ours is built
  waiting   waiting for a condition

Each folder serves the commands that its `__init__.py` names. A script in ci/ can import `lib`, because Python looks
beside the script. Shell scripts use `with_lib` of ci/peers.
"""
