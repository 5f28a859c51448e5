/** Show what a message of the server has between backticks as code. */
export function withCode(message: string) {
  return message.split(/`([^`]+)`/).map((part, index) => (index % 2 ? <code>{part}</code> : part));
}
