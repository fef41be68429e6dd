"""Django Channels: a direct message and one to a group, between two layers."""
import asyncio

from channels_redis.core import RedisChannelLayer

from common import NAME, OTHER_URL, URL


async def main():
    sender, receiver = (RedisChannelLayer([url], prefix=NAME) for url in (URL, OTHER_URL))
    channel = await receiver.new_channel()
    await receiver.group_add("room", channel)
    await sender.send(channel, {"type": "direct"})
    assert await receiver.receive(channel) == {"type": "direct"}
    long_message = {"type": "group", "text": "x" * 20000}
    await sender.group_send("room", long_message)
    assert await receiver.receive(channel) == long_message
    await sender.flush()


asyncio.run(asyncio.wait_for(main(), 25))
