"""The driver's side of simulated time on Ray.

The `Simulation` of `virtual` schedules the events. `ActorExecutor` turns them into steps, which the `Dispatcher` sends
to the actors. The simulated network carries a `Ticket` for each message, while its content travels between the actors.
"""
