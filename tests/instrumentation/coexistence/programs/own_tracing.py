"""Two runs of an agent with a mock model, whose tool fails in the second. The argument names the framework."""

import sys
from contextlib import suppress


def find_order(order: str) -> str:
    """Return the state of an order.

    Args:
        order: its id
    """
    if order.endswith("2"):
        raise KeyError("no such order")
    return "secret answer"


def pydantic_ai(question):
    from pydantic_ai import Agent, ModelResponse, TextPart, ToolCallPart
    from pydantic_ai.models.function import FunctionModel

    parts = iter([ToolCallPart("find_order", {"order": question}), TextPart("secret answer")])
    with suppress(KeyError):
        Agent(FunctionModel(lambda *_: ModelResponse([next(parts)])), tools=[find_order]).run_sync(question)


def haystack(question):
    from haystack import Pipeline, component
    from haystack.components.agents import Agent
    from haystack.dataclasses import ChatMessage, ToolCall
    from haystack.tools import create_tool_from_function

    call = ChatMessage.from_assistant(tool_calls=[ToolCall("find_order", {"order": question}, "1")])
    replies = iter([call, ChatMessage.from_assistant("secret answer")])

    @component
    class Model:
        @component.output_types(replies=list[ChatMessage])
        def run(self, messages: list[ChatMessage], tools=None):
            return {"replies": [next(replies)]}

    pipeline = Pipeline()
    pipeline.add_component("agent", Agent(chat_generator=Model(), tools=[create_tool_from_function(find_order)]))
    pipeline.run({"agent": {"messages": [ChatMessage.from_user(question)]}})


def smolagents(question):
    from smolagents import ChatMessage, Model, ToolCallingAgent, tool

    calls = iter([("find_order", {"order": question}), ("final_answer", {"answer": "secret answer"})])

    class MockModel(Model):
        def generate(self, *_, **__):
            name, arguments = next(calls)
            call = {"id": "1", "type": "function", "function": {"name": name, "arguments": arguments}}
            return ChatMessage.from_dict({"role": "assistant", "tool_calls": [call]})

    ToolCallingAgent([tool(find_order)], MockModel(), verbosity_level=-1).run(question)


for number in (1, 2):
    globals()[sys.argv[1]](f"secret question {number}")
