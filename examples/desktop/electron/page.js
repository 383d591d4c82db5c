/** Draws the `View` of `../view.ts`. Other people choose the names of devices, so nothing is HTML. */

const { account } = window
const find = (selector, within = document) => within.querySelector(selector)
const dialog = find("dialog")
const field = find("input")

function write(element, text) {
  if (element.textContent !== text) element.textContent = text
  element.hidden = text === ""
}

function drawButton(element, { action, label, value }) {
  write(element, label)
  element.onclick = () => account.act(action, value)
}

function drawCard(element, { button, text, title, tone }) {
  element.hidden = title === ""
  element.dataset.tone = tone
  write(find("h2, h3", element), title)
  write(find("p", element), text)
  drawButton(find("button", element), button)
}

/** Keeps the elements, so that none is replaced during a click. */
function resize(list, length, create) {
  while (list.children.length > length) list.lastElementChild.remove()
  while (list.children.length < length) list.append(create())
}

function drawBanner({ buttons, shown, text, title, tone }, page) {
  const [banner, list] = [find("#banner"), find("#actions")]
  banner.hidden = !shown && page === "home"
  banner.dataset.tone = tone
  write(find("h2", banner), title)
  write(find("p", banner), text)
  resize(list, buttons.length, () => document.createElement("button"))
  for (const [index, button] of buttons.entries()) drawButton(list.children[index], button)
  list.firstElementChild?.classList.toggle("primary", buttons[0].action !== "recover")
}

function drawToken({ countdown, left, origin, text, title, tone }) {
  const token = find("#token")
  token.dataset.tone = tone
  write(find("h2", token), title)
  write(find("span", token), countdown)
  write(find("h3", token), origin)
  write(find("p", token), text)
  find("progress", token).value = left
}

function drawDevices(devices) {
  const list = find("#devices")
  resize(list, devices.length, () => find("template").content.firstElementChild.cloneNode(true))
  for (const [index, device] of devices.entries()) drawCard(list.children[index], device)
}

function drawDialog({ button, cancel, field: placeholder, text, ticket, title, tone }) {
  if (title === "") return dialog.close()
  if (dialog.open && find("h2", dialog).textContent === title) return
  dialog.dataset.tone = tone
  write(find("h2", dialog), title)
  write(find("p", dialog), text)
  write(find("#cancel"), cancel)
  write(find("#copy"), ticket === "" ? "" : "Copy ticket")
  write(find("#confirm"), button.label)
  find("progress", dialog).hidden = tone !== "busy"
  const hidden = ticket === "" && placeholder === ""
  Object.assign(field, { hidden, placeholder, readOnly: ticket !== "", value: ticket })
  find("form").onsubmit = (event) => {
    event.preventDefault()
    if (button.label !== "") account.act(button.action, hidden ? button.value : field.value)
  }
  if (!dialog.open) dialog.showModal()
}

find("#sign-out").onclick = () => account.act("sign-out", "")
find("#invite").onclick = () => account.act("invite", "")
find("#cancel").onclick = () => account.act("cancel", "")
dialog.oncancel = (event) => {
  event.preventDefault()
  account.act("cancel", "")
}
find("#copy").onclick = async () => {
  await navigator.clipboard.writeText(field.value)
  write(find("#copy"), "Copied")
}

account.onView((view) => {
  document.body.dataset.page = view.page
  write(find("#device"), view.device)
  write(find("#user"), view.account)
  drawBanner(view.banner, view.page)
  drawToken(view.token)
  drawCard(find("#call"), view.call)
  drawDevices(view.devices)
  drawCard(find("#advice"), view.advice)
  drawDialog(view.dialog)
})
