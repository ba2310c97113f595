-- Makes the globals that a user's script sees. A function that waits yields its request to the simulator.

local host = ...
local mark, is_stopped, random = host.mark, host.is_stopped, host.random
local create, resume, yield, status = coroutine.create, coroutine.resume, coroutine.yield, coroutine.status
local raise, type, show, select, concat, floor = error, type, tostring, select, table.concat, math.floor

-- These reach files or bytecode, or depend on the collector. Coroutines would catch the yields.
for name in string.gmatch("dofile loadfile load loadstring require module newproxy collectgarbage gcinfo "
  .. "getfenv setfenv coroutine", "%S+") do
  _G[name] = nil
end
string.dump = nil

for _, name in ipairs({ "call", "transaction", "sleep" }) do
  _G[name] = function(...)
    mark()
    return yield(name, ...)
  end
end

local keep_note = _G.keep_note
_G.keep_note = nil
function note(...)
  mark()
  keep_note(...)
end

-- Lua's own pcall lets no yield pass. This one also cannot catch the end of a script that has exceeded a limit.
local function finish(thread, is_ok, ...)
  if not is_ok and is_stopped() then raise((...), 0) end
  if not is_ok or status(thread) == "dead" then return is_ok, ... end
  return finish(thread, resume(thread, yield(...)))
end

local function protect(f, ...)
  mark()
  local thread = create(function(...) return f(...) end)
  return finish(thread, resume(thread, ...))
end
pcall = protect

local function handle(handler, is_ok, ...)
  if is_ok then return true, ... end
  return false, handler((...))
end

function xpcall(f, handler)
  return handle(handler, protect(f))
end

-- Addresses differ from run to run.
local function text(value)
  local kind, meta = type(value), getmetatable(value)
  local has_own = type(meta) == "table" and meta.__tostring
  if kind == "function" or kind == "table" and not has_own then return kind end
  return show(value)
end
tostring = text

function error(message, level)
  mark()
  raise(message, level == 0 and 0 or (level or 1) + 1)
end

function assert(holds, ...)
  if holds then return holds, ... end
  mark()
  raise("assertion failed" .. (... and ": " .. text((...)) or ""), 2)
end

function print(...)
  local words = { ... }
  for i = 1, select("#", ...) do words[i] = text(words[i]) end
  host.print(concat(words, " "))
end

function math.random(low, high)
  if not low then return random() end
  if not high then low, high = 1, low end
  if type(low) ~= "number" or type(high) ~= "number" or low > high then
    raise("bad argument to 'random' (no interval of numbers)", 2)
  end
  return low + floor(random() * (high - low + 1))
end

-- The run's seed decides.
function math.randomseed() end
