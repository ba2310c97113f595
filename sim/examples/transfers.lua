-- Moves money between accounts, with WATCH and a transaction. Faults may lose transfers, but the sum stays,
-- and no account goes below its limit.

local ACCOUNTS, LIMIT = 4, -100

-- The hash tag keeps all accounts in one slot of a cluster.
local function account(number) return "{bank}:" .. number end

local function transfer(from, to, amount)
  if not call("WATCH", from) then return end
  local balance, failure = call("GET", from)
  if failure or tonumber(balance or 0) - amount < LIMIT then return call("UNWATCH") end
  if transaction({ "DECRBY", from, amount }, { "INCRBY", to, amount }) then note(amount) end
end

function run(client)
  while running() do
    transfer(account(math.random(ACCOUNTS)), account(math.random(ACCOUNTS)), math.random(60))
    sleep(math.random() / 5)
  end
end

function check(notes)
  local sum = 0
  for number = 1, ACCOUNTS do
    local balance, failure = call("GET", account(number))
    assert(not failure, "the account can be read")
    balance = tonumber(balance or 0)
    assert(balance >= LIMIT, account(number) .. " has " .. balance)
    sum = sum + balance
  end
  return sum == 0, #notes .. " transfers, and the sum is " .. sum
end
