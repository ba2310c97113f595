-- Calls a function that scripts can reach with extreme arguments. The bytes of ARGV[1] make all choices: the first is the function.
-- Without ARGV[1] it returns the names of the functions. The property test and the fuzz target both run this script.
local choices, used = ARGV[1], 0
local function choose(count)
  used = used + 1
  return (choices:byte(used) or 0) % count + 1
end

-- The sorted names of all functions that a value leads to, and the functions by name.
local function reach(root)
  local names, functions, seen = {}, {}, {}
  local function walk(value, name, depth)
    if type(value) == 'function' then
      names[#names + 1], functions[name] = name, value
    elseif type(value) == 'table' and not seen[value] and depth < 5 then
      seen[value] = true
      for key, inner in pairs(value) do
        if type(key) == 'string' then walk(inner, name .. '.' .. key, depth + 1) end
      end
    end
    local meta = getmetatable(value)
    if meta and depth > 0 then walk(meta, name .. ':meta', depth + 1) end
  end
  walk(root, '', 0)
  table.sort(names)
  return names, functions
end

local names, functions = reach(_G)
if not choices then return names end

local function nested(levels, wrap)
  local value = 1
  for _ = 1, levels do value = wrap(value) end
  return value
end

local numbers = { 0, 1, -1, 2, 0.5, 32, 255, 7990, 8000, 1e5, 2^26, 2^30, 2^31 - 1, 2^31, -2^31, 1 - 2^31, 2^32, 2^32 + 1, 2^53, 2^63,
  -2^63, 2^64, 1e308, -1e308, 5e-324, 1 / 0, -1 / 0, 0 / 0 }
local pieces = { '', 'a', '\0', '\r\n', '\255', '%', '%1', '%0', '(', '()', '(a*)', 'a?', 'a*', '.-', '[', '[^%', '%b()', '%f[a]', '%s', '%q',
  '%99.99f', '%-099d', '%c', '{"a":', '"\\ud800', '1e999', '-', '[=', '{', 'a.', 'a,', 'do ', 'return function() ', '\27Lua', '\145',
  '\129\1', '\221\255\255\255\255', '\219\255\255\255\255', 'b', 'bc0', 'i32', 'i0', 'c2147483647', '!1073741824i31', 's', '#', 'stop', 'step',
  'setpause', 'setstepmul', 'null', 'get' }
local counts = { 1, 1, 1, 2, 33, 201, 2001, 9000, 100000 }
local any

local function number() return numbers[choose(#numbers)] end
local function text()
  if choose(8) == 8 then return choices:sub(used + 2, used + 1 + choose(256)) end
  return pieces[choose(#pieces)]:rep(counts[choose(#counts)]) .. (choose(3) == 3 and pieces[choose(#pieces)] or '')
end

local tables = {
  function() return {} end,
  function() return { 3, 1, 2, 5, 4 } end,
  function() return { any(), any(), any(), any() } end,
  function() return { [2^31 - 1] = 1, [-2^31] = 2 } end,
  function() return { [({ 'err', 'ok', 'map', 'set', 'double', 'big_number', 'source' })[choose(7)]] = any() } end,
  function() return { verbatim_string = { format = text(), string = text() } } end,
  function() return nested(2100, function(inner) return { inner } end) end,
  function() return nested(60, function(inner) return { inner, inner, inner } end) end,
  function() local t = {} t[1], t.map, t[t] = t, t, t return t end,
  function() return _G end,
  function()
    local fields = {}
    for power = 0, 29 do fields[power + 1] = '[2^' .. power .. ']=1' end
    return loadstring('return {' .. table.concat(fields, ',') .. '}')()
  end,
  function()
    local handler = any()
    return setmetatable({}, { __index = handler, __call = handler, __tostring = handler, __lt = handler, __gc = handler, __mode = 'kv' })
  end,
}
local function recurse() return 1 + recurse() end
local others = {
  function() return nil end,
  function() return choose(2) == 1 end,
  function() return cjson.null end,
  function() return functions[names[choose(#names)]] end,
  function() return recurse end,
  function() return function() return unpack({}, 1, 7990) end end,
  function() return function() while true do end end end,
  function() local value = any() return function() collectgarbage() return value end end,
  function() local value = any() return function() error(value) end end,
  function() return coroutine.create(function(...) return coroutine.yield(...) end) end,
}
local kinds = { number, text, function() return tables[choose(#tables)]() end, function() return others[choose(#others)]() end }
function any() return kinds[choose(4)]() end

-- Kinds of arguments that get past the checks of types. 0 is any kind.
local shapes = { '', '0', '00', '0000', '1', '11', '2', '21', '211', '22', '221', '2221', '220', '3', '34', '311', '3211', '4', '44' }
local function arguments()
  local shape, list = shapes[choose(#shapes)], {}
  for at = 1, #shape do list[at] = (kinds[shape:byte(at) - 48] or any)() end
  local count = choose(24) == 24 and 7998 - choose(8) or #shape
  for at = #shape + 1, count do list[at] = list[#shape] end
  return unpack(list, 1, count)
end

-- Functions in the result, such as iterators, are called too.
local function try(f)
  local first, second = f(arguments())
  local inner_names, inner = reach(first)
  if #inner_names > 0 then return try(inner[inner_names[choose(#inner_names)]]) end
  return { first, second }
end

local function at_depth(levels, f)
  if levels == 0 then return try(f) end
  return (select(2, pcall(at_depth, levels - 1, f)))
end

local f, place = functions[names[choose(#names)]], choose(12)
if place == 2 then return coroutine.wrap(try)(f) end
if place == 3 then return at_depth(192 + choose(8), f) end
if place == 4 then return { xpcall(error, function() return try(f) end) } end
if place == 5 then
  collectgarbage('setpause', 105)
  collectgarbage('setstepmul', 0)
  collectgarbage('restart')
end
return try(f)
