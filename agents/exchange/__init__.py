"""The part of a player that exchanges parameters: its local training, its messages, and the server of FedAvg."""
