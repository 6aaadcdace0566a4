-- Basic and forward authentication for the routes of Kith's ingress: see haproxy_auth.h.
-- Each of HAProxy's threads loads its own copy, so no thread waits for another.

-- ---- basic authentication ----

local PASSWORD_MAX = 256 -- the cost of most hashes grows with the length
local PAUSE_FACTOR = 10 -- a thread spends at most a tenth of its time on hashes
local WAIT_MAX_MS = 15000
local POLL_MS = 20
local FORGET_MS = 60000 -- bounds the size of client_turn_ms

local verified = {} -- for each account, the digest of the password that last matched
local next_turn_ms, forget_ms = 0, 0
local client_turn_ms = {}

local function now_ms()
  local now = core.now()
  return now.sec * 1000 + now.usec // 1000
end

local function encode_md5(digest)
  local alphabet, text = './0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz', ''
  for _, group in ipairs({{1, 7, 13}, {2, 8, 14}, {3, 9, 15}, {4, 10, 16}, {5, 11, 6}, {12}}) do
    local bits = 0
    for _, at in ipairs(group) do bits = bits << 8 | digest:byte(at) end
    for _ = 0, #group do
      text = text .. alphabet:sub(bits % 64 + 1, bits % 64 + 1)
      bits = bits >> 6
    end
  end
  return text
end

-- Apache's variant of md5crypt, which is the default of htpasswd. It differs from $1$ only in its prefix.
local function hash_apr1(txn, password, salt)
  local function md5(text) return txn.c:digest(text, 'md5') end
  local length = #password
  local text = password .. '$apr1$' .. salt .. md5(password .. salt .. password):rep(length // 16 + 1):sub(1, length)
  while length > 0 do
    text = text .. (length % 2 == 1 and '\0' or password:sub(1, 1))
    length = length >> 1
  end
  local digest = md5(text)
  for round = 0, 999 do
    local middle = (round % 3 > 0 and salt or '') .. (round % 7 > 0 and password or '')
    digest = md5(round % 2 == 1 and password .. middle .. digest or digest .. middle .. password)
  end
  return '$apr1$' .. salt .. '$' .. encode_md5(digest)
end

-- Compares digests, so that the time taken reveals nothing about the hash.
local function matches_hash(txn, list, password, hash)
  local salt = hash:match('^%$apr1%$([^$]+)')
  if salt or hash:sub(1, 5) == '{SHA}' then
    local computed = salt and hash_apr1(txn, password, salt) or '{SHA}' .. txn.c:base64(txn.c:sha1(password))
    return txn.c:sha2(computed) == txn.c:sha2(hash)
  end
  local matches = txn.f:http_auth(list) -- a number before HAProxy 3.2
  return matches == true or matches == 1
end

-- Waits until the thread may compute a hash, or is_verified() makes that needless. Returns false if that takes too
-- long. A client has one place in the queue, so one that guesses passwords delays the others by one turn. Places expire
-- automatically, because HAProxy aborts the script without notice when a client disconnects.
local function await_turn(client, cost_ms, is_verified)
  local deadline_ms = now_ms() + WAIT_MAX_MS
  while (client_turn_ms[client] or 0) > now_ms() do
    if now_ms() > deadline_ms then return false end
    core.msleep(POLL_MS)
    if is_verified() then return true end
  end
  local turn_ms = math.max(next_turn_ms, now_ms())
  if turn_ms > deadline_ms then return false end
  if turn_ms > forget_ms then client_turn_ms, forget_ms = {}, turn_ms + FORGET_MS end
  next_turn_ms = turn_ms + PAUSE_FACTOR * cost_ms
  client_turn_ms[client] = next_turn_ms
  if turn_ms > now_ms() then core.msleep(math.max(turn_ms - now_ms(), 1)) end
  return true
end

local function basic_auth(txn, list)
  local user, password = txn.f:http_auth_user(), txn.f:http_auth_pass()
  local cost, hash = txn:get_var('txn.account'):match('^(%d+):(.*)')
  if not user or not password or #password > PASSWORD_MAX then return end
  local account, digest = list .. ':' .. user, txn.c:sha2(hash .. password)
  local function is_verified() return digest ~= nil and verified[account] == digest end

  if not is_verified() and not await_turn(txn:get_var('txn.network'), tonumber(cost), is_verified) then
    return txn:done(txn:reply({status = 429, headers = {['retry-after'] = {'10'}}}))
  end
  if hash == '' then
    core.msleep(tonumber(cost)) -- an unknown user takes as long as a wrong password
  elseif is_verified() or matches_hash(txn, list, password, hash) then
    verified[account] = digest
    txn:set_var('txn.user', user)
  end
end

-- ---- forward authentication ----

local TIMEOUT_S = 30
local RESPONSE_MAX = 48 * 1024 -- a reply must fit into one of HAProxy's buffers

-- These describe one connection or one body (RFC 9110, 7.6.1).
local NOT_FORWARDED = {
  ['connection'] = true, ['content-length'] = true, ['expect'] = true, ['keep-alive'] = true,
  ['proxy-connection'] = true, ['te'] = true, ['trailer'] = true, ['transfer-encoding'] = true, ['upgrade'] = true,
}

-- The service decides by the X-Forwarded headers. So they say what chose the route, whatever a proxy has passed on.
local function build_request(txn, service, path)
  local own = {
    ['host'] = service,
    ['connection'] = 'close',
    ['kith-route'] = 'auth',
    ['x-forwarded-method'] = txn.sf:method(),
    ['x-forwarded-proto'] = txn:get_var('txn.proto'),
    ['x-forwarded-host'] = txn.sf:req_fhdr('host'):lower():gsub('%.$', ''):gsub('%.:', ':'),
    ['x-forwarded-uri'] = txn.sf:pathq(),
    ['x-forwarded-for'] = txn:get_var('txn.client'),
  }
  local lines = {'GET ' .. path .. ' HTTP/1.1'}
  for name, value in pairs(own) do lines[#lines + 1] = name .. ': ' .. value end
  for name, values in pairs(txn.http:req_get_headers()) do
    if not own[name] and not NOT_FORWARDED[name] then
      for i = 0, #values do lines[#lines + 1] = name .. ': ' .. values[i] end
    end
  end
  return table.concat(lines, '\r\n') .. '\r\n\r\n'
end

-- The mesh has validated the response. Returns nil if the connection fails.
local function read_head(socket)
  local status = (socket:receive('*l') or ''):match('^HTTP/1%.%d (%d%d%d)')
  local response = {status = tonumber(status or ''), headers = {}, size = 0}
  while response.status do
    local line = socket:receive('*l')
    if line == '' then return response end
    local name, value = (line or ''):match('^([^:]+): ?(.*)')
    if not name then return nil end
    name = name:lower()
    response.headers[name] = response.headers[name] or {}
    table.insert(response.headers[name], value)
    response.size = response.size + #line
  end
end

-- Returns nil if the body has more than `room` bytes, or is incomplete.
local function read_body(socket, headers, room)
  local parts = {}
  if headers['content-length'] then
    local length = tonumber(headers['content-length'][1])
    return length > 0 and length <= room and socket:receive(length) or nil
  end
  while room >= 0 do
    local size = 1 -- a body that ends with its connection: a larger read would lose the last bytes
    if headers['transfer-encoding'] then size = tonumber((socket:receive('*l') or ''):match('^%x+') or '', 16) end
    if not size or size > room then return nil end
    local part = size > 0 and socket:receive(size)
    if not part then return table.concat(parts) end
    if headers['transfer-encoding'] then socket:receive('*l') end
    parts[#parts + 1], room = part, room - size
  end
end

local function ask_service(socket, address, request)
  local host, port = address:match('^(.*):(%d+)$')
  socket:settimeout(TIMEOUT_S)
  if not socket:connect(host, tonumber(port)) or not socket:send(request) then return nil end
  local response
  repeat response = read_head(socket) until not response or response.status >= 200
  if response then response.body = read_body(socket, response.headers, RESPONSE_MAX - response.size) end
  return response
end

-- `names` has a comma before and after each name.
local function keep_cookies(txn, lines, names)
  local kept = {}
  for _, line in ipairs(lines or {}) do
    local name = line:match('^([^=,%s]+)%s*=')
    if name and names:find(',' .. name .. ',', 1, true) then kept[#kept + 1] = line end
  end
  if #kept > 0 then txn:set_var('txn.cookies', table.concat(kept, '\n')) end
end

local function return_cookies(txn)
  for line in txn:get_var('txn.cookies'):gmatch('[^\n]+') do txn.http:res_add_header('set-cookie', line) end
end

local function forward_auth(txn, address, service, path, copied, cookies)
  local socket = core.tcp()
  local response = ask_service(socket, address, build_request(txn, service, path))
  socket:close()
  if not response then return end
  if response.status >= 300 then
    for name in pairs(NOT_FORWARDED) do response.headers[name] = nil end
    if not response.body then response.headers['content-encoding'] = nil end
    return txn:done(txn:reply({status = response.status, headers = response.headers, body = response.body}))
  end
  for name in copied:lower():gmatch('[^,]+') do
    txn.http:req_del_header(name)
    for _, value in ipairs(response.headers[name] or {}) do txn.http:req_add_header(name, value) end
  end
  keep_cookies(txn, response.headers['set-cookie'], cookies)
  txn:set_var('txn.admitted', true)
end

core.register_action('kith_basic_auth', {'http-req'}, basic_auth, 1)
core.register_action('kith_forward_auth', {'http-req'}, forward_auth, 5)
core.register_action('kith_return_cookies', {'http-res'}, return_cookies, 0)
