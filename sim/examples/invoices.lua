-- Takes invoice numbers from a counter. The check fails if a failover lets the counter go back.

function run(client)
  while running() do
    local number = call("INCR", "invoices")
    if number then note(number) end
    sleep(0.1)
  end
end

function check(notes)
  local seen = {}
  for _, note in ipairs(notes) do
    local number = note[1]
    if seen[number] then
      return false, ("invoice %d went to clients %d and %d"):format(number, seen[number], note.client)
    end
    seen[number] = note.client
  end
  return true, #notes .. " invoices, each with its own number"
end
