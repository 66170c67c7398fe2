#!/usr/bin/env python3
"""Lets pymodbus speak Modbus RTU over TCP, as a gateway to a serial bus does. record.sh runs both sides.

    modbus_rtu.py serve PORT    three devices whose registers hold invented readings
    modbus_rtu.py poll PORT     a master that reads blocks of registers, and writes single ones
"""
import random
import sys

from pymodbus.client import ModbusTcpClient
from pymodbus.datastore import ModbusServerContext, ModbusSlaveContext, ModbusSparseDataBlock
from pymodbus.server import StartTcpServer
from pymodbus.transaction import ModbusRtuFramer

UNITS = (1, 2, 7)
READINGS = {0: 8, 12: 4, 35: 3, 53: 6, 93: 2}  # first register: how many
SETTINGS = {3: 7, 17: 3, 45: 4, 52: 2, 88: 5}
rng = random.Random(502)


class DriftingRegisters(ModbusSparseDataBlock):
    def getValues(self, address, count=1):
        for register in range(address, address + count):
            self.values[register] += rng.randrange(-20, 21)
        return super().getValues(address, count)


def values_of(blocks):
    return {first + i: rng.randrange(200, 6000) for first, count in blocks.items() for i in range(count)}


def serve(port):
    devices = {unit: ModbusSlaveContext(ir=DriftingRegisters(values_of(READINGS)),
                                        hr=ModbusSparseDataBlock(values_of(SETTINGS)), zero_mode=True)
               for unit in UNITS}
    StartTcpServer(context=ModbusServerContext(devices, single=False), address=("127.0.0.1", port),
                   framer=ModbusRtuFramer)


def poll(port):
    with ModbusTcpClient("127.0.0.1", port=port, framer=ModbusRtuFramer) as master:
        for turn in range(18):
            unit = UNITS[turn % len(UNITS)]
            answers = [master.read_input_registers(*block, slave=unit) for block in rng.sample(list(READINGS.items()), 3)]
            first, count = rng.choice(list(SETTINGS.items()))
            answers.append(master.write_register(first + rng.randrange(count), rng.randrange(200, 6000), slave=unit))
            answers.append(master.read_holding_registers(first, count, slave=unit))
            for answer in answers:
                if answer.isError():
                    sys.exit(f"unit {unit}: {answer}")


{"serve": serve, "poll": poll}[sys.argv[1]](int(sys.argv[2]))
