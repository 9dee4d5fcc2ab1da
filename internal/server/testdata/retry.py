"""Looks up the group "orders" with the retry policy of the second argument, and prints
the response. The messages are bytes, so that no generated code is needed."""

import sys

import grpc

target, policy = sys.argv[1:]
with grpc.insecure_channel(target, options=[("grpc.service_config", policy)]) as channel:
    get = channel.unary_unary("/coordsvc.v1.CoordinatorService/GetCoordinator")
    print(get(b"\x12\x06orders", timeout=10, wait_for_ready=True))
