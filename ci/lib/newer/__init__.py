"""The formats here follow the sources of Redis, Valkey and RedisShake. They share no code with Seawall, and were not taken from it."""
