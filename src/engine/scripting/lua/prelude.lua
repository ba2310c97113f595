-- The environment of scripts. Runs once, when the Lua machine is created. `raw` contains the functions written in Rust.
--
-- Lua 5.1 has no read-only tables. So scripts get an empty table in place of each shared one. Its metatable forwards reads and
-- refuses writes. Lua functions that ignore metatables are replaced by versions that know these tables.
local raw = ...
local where, is_stopped = raw.where, raw.is_stopped
local error, type, tostring, select, next, rawget, rawset = error, type, tostring, select, next, rawget, rawset
local getmetatable, setmetatable, setfenv, xpcall = getmetatable, setmetatable, setfenv, xpcall
local native = { pairs = pairs, pcall = pcall, loadstring = loadstring, concat = table.concat, insert = table.insert }
local resume = coroutine.resume
local shared_string_metatable
local READONLY = 'Attempt to modify a readonly table'

-- Lua makes these texts where it cannot handle a lack of memory. While they exist, that needs none.
native.texts = { 'error in error handling', 'C stack overflow', 'cannot resume non-suspended coroutine' }

-- Passes on the results of a function that catches errors. A script that was killed or is beyond its budget must not go on.
local function unless_stopped(ok, ...)
  if not ok and is_stopped() then error(false) end
  return ok, ...
end

-- For each read-only table, the table with its content. The metatable of the first keeps the second alive, so the entries can
-- be weak, and the globals of a deleted library are freed.
local behind = setmetatable({}, { __mode = 'kv' })

local function refuse() error(READONLY, 2) end

local function readonly(inner)
  local outer = setmetatable({}, { __index = inner, __newindex = refuse, __metatable = false })
  behind[outer] = inner
  return outer
end

-- The globals that scripts and libraries share.
local shared = {}
for _, name in native.pairs{ '_VERSION', 'assert', 'collectgarbage', 'error', 'gcinfo', 'ipairs', 'rawequal', 'select',
  'tonumber', 'tostring', 'type', 'unpack' } do
  shared[name] = _G[name]
end

function shared.next(t, k)
  return next(behind[t] or t, k)
end

function shared.pairs(t)
  -- The table with the content must not reach the script, which could change it.
  if behind[t] then return shared.next, t, nil end
  if type(t) ~= 'table' then
    error("bad argument #1 to 'pairs' (table expected, got " .. (t == nil and 'nil' or type(t)) .. ')', 2)
  end
  return next, t, nil
end

function shared.rawget(t, k)
  return rawget(behind[t] or t, k)
end

function shared.rawset(t, k, v)
  if behind[t] then error(READONLY, 0) end
  return rawset(t, k, v)
end

function shared.getmetatable(t)
  if behind[t] then return nil end
  local m = getmetatable(t)
  if type(t) == 'string' and m ~= nil then return shared_string_metatable end
  return m
end

function shared.setmetatable(t, m)
  if behind[t] then error(READONLY, 0) end
  return setmetatable(t, m)
end

-- The results of `pcall`. A table with `err` becomes that text.
local function caught(ok, ...)
  if ok then return ok, ... end
  local _, e = unless_stopped(ok, ...)
  if type(e) == 'table' then
    local err = e.err
    if err ~= nil then return false, err end
  end
  return false, e
end

function shared.pcall(...)
  return caught(native.pcall(...))
end

-- The handler of a stopped script would run within the hook, where nothing could stop it.
function shared.xpcall(f, handler)
  return unless_stopped(xpcall(f, function(e)
    if is_stopped() then return e end
    return handler(e)
  end))
end

-- Makes `loadstring` and `load` for a set of globals.
local function loaders(globals)
  local function from_text(text, name)
    local f, e = native.loadstring(text, name)
    if f then setfenv(f, globals) end
    return f, e
  end
  -- The reader must not run within the parser, which does not protect all its values from the collector.
  local function from_reader(reader, name)
    local parts, n = {}, 0
    while true do
      local part = reader()
      if part == nil or part == '' then break end
      if type(part) ~= 'string' then return nil, 'reader function must return a string' end
      n = n + 1
      parts[n] = part
    end
    return from_text(native.concat(parts), name or '=(load)')
  end
  return from_text, from_reader
end

local coroutines = {}
for name, f in native.pairs(coroutine) do coroutines[name] = f end
function coroutines.resume(...)
  return unless_stopped(resume(...))
end

local tables = {}
for name, f in native.pairs(table) do tables[name] = f end
function tables.insert(t, ...)
  if behind[t] then error(READONLY, 0) end
  return native.insert(t, ...)
end

local maths = {}
for name, f in native.pairs(math) do maths[name] = f end

local strings = {}
for name, f in native.pairs(string) do strings[name] = f end
strings.gfind = strings.gmatch
do
  local m = getmetatable('')
  m.__index = strings
  shared.string = readonly(strings)
  shared_string_metatable = readonly{ __index = shared.string }
end

shared.coroutine, shared.table, shared.math = readonly(coroutines), readonly(tables), readonly(maths)
shared.os = readonly{ clock = raw.clock }
for _, name in native.pairs{ 'cmsgpack', 'struct', 'bit' } do
  shared[name] = readonly(raw[name])
end

local function reply(field)
  return function(...)
    local text = ...
    if select('#', ...) ~= 1 or type(text) ~= 'string' then
      return { err = 'ERR wrong number or type of arguments' }
    end
    if field == 'ok' then return { ok = text } end
    return { err = raw.error_text(text) }
  end
end

local api = raw.redis
api.error_reply, api.status_reply = reply('err'), reply('ok')
function api.replicate_commands() return true end
function api.breakpoint() return false end
function api.debug() end

-- Turns an error into a table with its source and line.
local function explain(e)
  if type(e) ~= 'table' or behind[e] then e = { err = 'ERR ' .. tostring(e) } end
  local source, line = where()
  if source then
    rawset(e, 'source', source)
    rawset(e, 'line', line)
  end
  return e
end

local readonly_api = readonly(api)

local absent = {
  __index = function(_, name)
    error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2)
  end,
}

-- Creates a set of globals. All scripts share one, and each library has its own. `cjson` keeps its settings, so a shared one
-- would let any script change what functions and triggers write.
local function world()
  local inner = { redis = readonly_api, cjson = readonly(raw.new_cjson()), __redis__err__handler = explain }
  for name, value in native.pairs(shared) do inner[name] = value end
  local seen = {}
  local outer = setmetatable({}, seen)
  behind[outer], inner._G = inner, outer
  inner.loadstring, inner.load = loaders(outer)
  seen.__index, seen.__newindex, seen.__metatable = setmetatable(inner, absent), refuse, false
  return outer, inner, seen
end

local script_globals, script_inner = world()

-- While a library is being loaded: the table with the content of its globals, and their metatable.
local library_inner, library_seen

-- The script that is being compiled, or the callbacks of the library that is being loaded: its functions, and its triggers.
local made, triggers = {}, {}

local function register_function(...)
  raw.register(...)
  local named, callback = ...
  made[#made + 1] = callback or rawget(named, 'callback')
end

local function register_trigger(...)
  raw.register_trigger(...)
  triggers[#triggers + 1] = rawget(..., 'callback')
end

-- The globals while a library is being loaded.
local loading = { register_function = register_function, register_trigger = register_trigger, log = api.log }
for name, value in native.pairs(api) do
  if type(value) ~= 'function' then loading[name] = value end
end
loading = setmetatable({ redis = readonly(setmetatable(loading, absent)) }, absent)

-- The handler for errors that end a run. It returns the text, the source and the line, and whether the statistics have counted
-- the error already.
local function report(e)
  e = explain(e)
  local err = rawget(e, 'err')
  if type(err) == 'number' then err = tostring(err) end
  if type(err) ~= 'string' then err = 'ERR unknown error' end
  return { err, rawget(e, 'source'), rawget(e, 'line'), rawget(e, 'ignore_error_stats_update') }
end

-- Returns Lua's message if the source is invalid.
local function compile_script()
  local f, message = raw.compile()
  if not f then return message end
  -- A script that never assigns to globals gets the table with their content, since reading that one is faster.
  made[1] = setfenv(f, raw.assigns(string.dump(f)) and script_globals or script_inner)
end

-- Runs a library. Returns Lua's message if the source is invalid.
local function load_library()
  local f, message = raw.compile()
  if not f then return message end
  local library_globals
  library_globals, library_inner, library_seen = world()
  library_seen.__index = loading
  setfenv(f, library_globals)()
  for at = 1, #triggers do made[#made + 1] = triggers[at] end
end

-- Called after compiling or loading, however it has ended.
local function take_made()
  local functions = made
  if library_seen then library_seen.__index = library_inner end
  made, triggers, library_inner, library_seen = {}, {}, nil, nil
  return functions
end

return script_inner, report, compile_script, load_library, take_made
