#!lua name=outbox

local function watch(name, keys, callback)
  redis.register_trigger{name = name, event = '__keyspace@*__:' .. keys, flags = {'old-value'}, callback = callback}
end

-- An order is deleted together with its outbox, which must not come back. That DEL may find its timer expired.
watch('outbox', 'unnoted:{?}order:*', function(key, event, db, old)
  local order, part = string.match(key, '^(.*:)(.*)$')
  if event ~= 'del' and (part ~= 'timer' or redis.call('EXISTS', order .. 'timers') == 1) then
    redis.call('XADD', order .. 'outbox', '*', 'event', part .. ' ' .. event .. (old and ' ' .. old or ''))
  end
end)

-- By their names these two run before 'outbox'. Neither may stop it, and their own entries must stay.
watch('failing', 'unnoted:{?}order:*:failing', function(key, event)
  if event ~= 'del' then
    redis.call('XADD', string.match(key, '^.*:') .. 'outbox', '*', 'event', 'failing began')
    redis.call('INCR', key)
  end
end)

watch('endless', 'unnoted:{?}order:*:endless', function(key, event)
  if event ~= 'del' then
    redis.call('XADD', string.match(key, '^.*:') .. 'outbox', '*', 'event', 'endless began')
    while true do end
  end
end)

-- Each command of the wild client fires this one. The comparisons of nodes judge its effects.
watch('wild', 'unnoted:{?}[^o]*', function(key)
  redis.call('INCR', string.match(key, '^.-}') .. 'order-events')
end)
