// A wrong value in every rewrite. One kind of fault shows that each rewrite is checked, and is quick enough for the gate.
import { testPlantedFaults } from './planted.ts';

testPlantedFaults(['value']);
