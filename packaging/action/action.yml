name: seawall-sim
description: Installs seawall-sim, and runs a program against a simulated Redis-compatible deployment under faults

inputs:
  run:
    description: The program under test, as a Bash script. Without it, the action only puts seawall-sim on the PATH
  options:
    description: Options of `seawall-sim test`. Quotes group words, and nothing is expanded
  from:
    description: >-
      The path or pattern of a program, a wheel or an archive; `release` for the release of the action's own repository and tag;
      or `source` to build it. By default `release` if the action is used at a version's tag, and otherwise `source`
  working-directory:
    description: Where the program under test runs
    default: .
  token:
    description: The token with which the release is downloaded
    default: ${{ github.token }}

outputs:
  program:
    description: The path of seawall-sim
    value: ${{ steps.install.outputs.program }}
  status:
    description: The exit status of `seawall-sim test`
    value: ${{ steps.test.outputs.status }}

# Inputs reach the scripts only as variables. The program under test does not get the token.
runs:
  using: composite
  steps:
    - id: install
      shell: bash
      run: bash "$GITHUB_ACTION_PATH/install.sh"
      env:
        INPUT_FROM: ${{ inputs.from }}
        ACTION_REPOSITORY: ${{ github.action_repository }}
        ACTION_REF: ${{ github.action_ref }}
        GH_TOKEN: ${{ inputs.token }}
    - id: test
      if: inputs.run != ''
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      run: bash "$GITHUB_ACTION_PATH/test.sh"
      env:
        INPUT_RUN: ${{ inputs.run }}
        INPUT_OPTIONS: ${{ inputs.options }}
